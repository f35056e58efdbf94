"""Writes due_times.txt with cronsim and zoneinfo, which share no code with Quorla.

    pip install cronsim==2.9 tzdata && python3 due_times.py > due_times.txt

The years are in the past, so that new time zone data does not change them. cronsim follows Debian's cron, which treats
`*/5 2 * * *` and `0 */2 * * *` differently at a clock change; the tests of the calendar cover such lines.
"""

from datetime import datetime, timezone
from itertools import pairwise, takewhile
from zoneinfo import ZoneInfo, reset_tzpath

from cronsim import CronSim

START = datetime(2024, 1, 1, tzinfo=timezone.utc)
END = datetime(2026, 1, 1, tzinfo=timezone.utc)
ZONES = [
    "Europe/Berlin",
    "America/New_York",
    "America/St_Johns",  # -03:30
    "America/Santiago",  # Southern hemisphere; the clocks change at midnight.
    "Australia/Lord_Howe",  # The clocks change by half an hour.
    "Pacific/Chatham",  # +12:45; the clocks change at 02:45.
    "Africa/Cairo",  # The clocks change between Thursday and Friday.
    "Asia/Kolkata",  # +05:30 all year.
]
LINES = [
    "30 2 * * *",
    "0 0 * * FRI,SUN",
    "30 23 * * THU,SAT",
    "15,45 1-3 * * 7",
    "*/30 * * 3,4,10 SUN#1,0L",
    "0 12 29 2 *",
    "20 0 6 L * *",
]


def compact(gaps):
    """Writes a group of gaps that is repeated N times as `N*GAP,GAP`."""
    while gaps:
        size, count = 1, 1
        for tried in range(1, 7):
            times = 1
            while gaps[times * tried : (times + 1) * tried] == gaps[:tried]:
                times += 1
            if times > 1 and times * tried > count * size:
                size, count = tried, times
        yield (f"{count}*" if count > 1 else "") + ",".join(map(str, gaps[:size]))
        gaps = gaps[size * count :]


reset_tzpath([])
print("# Made by due_times.py. Zone | cron line | seconds from each due time to the next, from 2024-01-01T00:00Z.")
for zone in ZONES:
    for line in LINES:
        times = takewhile(lambda time: time < END, CronSim(line, START.astimezone(ZoneInfo(zone))))
        seconds = [int(time.timestamp()) for time in (START, *times)]
        print(zone, line, " ".join(compact([later - earlier for earlier, later in pairwise(seconds)])), sep=" | ")
