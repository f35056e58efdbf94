"""A project of Django for test_django.py. It runs with Django 6, and with Django 5.2 and the backport of its tasks."""

import os
import sys

from django.core.management import execute_from_command_line

os.environ["DJANGO_SETTINGS_MODULE"] = "shop.settings"
execute_from_command_line(sys.argv)
