# SPDX-License-Identifier: Apache-2.0
"""web_workers.py: Django under gunicorn with four workers, on app.db in the current folder.

As a module it is the application. As a program it starts gunicorn with the options that it is
given, sends requests from eight threads, and prints how many failed and how many rows there are.
"""
import http.client
import os
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import django
from django.conf import settings

settings.configure(
    SECRET_KEY="test", ALLOWED_HOSTS=["*"], ROOT_URLCONF=__name__,
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "app.db",
                           "CONN_MAX_AGE": int(os.environ.get("CONN_MAX_AGE", "0"))}},
    LOGGING={"version": 1, "handlers": {"stderr": {"class": "logging.StreamHandler"}},
             "root": {"handlers": ["stderr"]}})
django.setup()

from django.core.wsgi import get_wsgi_application
from django.db import connection, models, transaction
from django.http import HttpResponse
from django.urls import path


class Note(models.Model):
    text = models.TextField()
    edits = models.IntegerField(default=0)

    class Meta:
        app_label = "notes"


def add(request):
    with transaction.atomic():
        note = Note.objects.create(text="x" * 100)
        Note.objects.filter(pk=note.pk).update(edits=models.F("edits") + 1)
    return HttpResponse(str(note.pk))


def recent(request):
    return HttpResponse(str([Note.objects.count(), *Note.objects.order_by("-pk")[:300]]))


urlpatterns = [path("add", add), path("recent", recent)]
application = get_wsgi_application()


def fails(port, number):
    client = http.client.HTTPConnection("127.0.0.1", port, timeout=120)
    client.request("GET", "/add" if number % 2 else "/recent")
    status = client.getresponse().status
    client.close()
    return status != 200


def main():
    with connection.schema_editor() as editor:
        editor.create_model(Note)
    connection.close()
    listener = socket.create_server(("127.0.0.1", 0), backlog=64)
    server = subprocess.Popen(
        [sys.executable, "-B", "-m", "gunicorn", "--workers=4", "--log-level=warning",
         f"--bind=fd://{listener.fileno()}", f"--pythonpath={os.path.dirname(__file__)}",
         *sys.argv[1:], "web_workers:application"], pass_fds=[listener.fileno()])
    try:
        with ThreadPoolExecutor(8) as pool:
            failed = sum(pool.map(fails, [listener.getsockname()[1]] * 600, range(600)))
    finally:
        server.terminate()
        server.wait()
    print(failed, "failed,", Note.objects.filter(edits=1).count(), "rows")


if __name__ == "__main__":
    main()
elif os.environ.get("OPEN_ON_IMPORT"):
    import sqlite3
    kept = sqlite3.connect("app.db")  # with --preload, the master owns the file when it forks
