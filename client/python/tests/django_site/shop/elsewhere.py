"""No worker imports this module by itself."""

from shop.tasks import task


@task
def double(number):
    return 2 * number
