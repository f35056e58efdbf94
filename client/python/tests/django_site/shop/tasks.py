import quorla
from quorla.django.interface import base
from shop.models import Note

task = base.task


class Declined(Exception):
    pass


@task
def write(text, *, times=1):
    for _ in range(times):
        Note.objects.create(text=text)
    return Note.objects.count()


@task
async def write_async(text):
    await Note.objects.acreate(text=text)
    return await Note.objects.acount()


@task(attempts=3, retry_on=OSError, backoff="10ms")
def charge(error):
    Note.objects.create(text="charge")
    raise {"network": ConnectionError, "card": Declined}[error](error)


@task(takes_context=True, attempts=2)
def second_try(context):
    if context.attempt == 1:
        raise ValueError("not yet")
    return context.task_result.id


@task
def enqueue_further(count):
    if count:
        enqueue_further.enqueue(count - 1)
    Note.objects.create(text=str(count))


@task
def report(job, texts):
    before = job.step("count", Note.objects.count)
    write.map(job, texts)
    return write.step(job, "total") - before


@task
async def approve(job: quorla.AsyncJob, text="yes"):
    return await write_async.step(job, await job.ask("Write?") + text)


@task
def process(job):
    return job


@task(unique=True, schedule="0 3 * * *")
def tidy():
    Note.objects.create(text="tidy")


@task
def not_json():
    return object()
