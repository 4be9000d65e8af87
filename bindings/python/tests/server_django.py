# SPDX-License-Identifier: Apache-2.0
"""The Django application of test_servers.py: the ORM in threads, beside sdb.asyncio."""

import asyncio
import os

from asgiref.sync import sync_to_async
from django.conf import settings
from django.core.asgi import get_asgi_application
from django.db import connection, models, transaction
from django.http import HttpResponse
from django.urls import path

import sdb.asyncio
from support import ENDLESS

settings.configure(
    DATABASES={"default": {"ENGINE": "sdb.django", "NAME": "test.sdb",
                           "OPTIONS": {"timeout": 100}}},
    ROOT_URLCONF=__name__, SECRET_KEY="test", ALLOWED_HOSTS=["*"], DEBUG_PROPAGATE_EXCEPTIONS=True,
    MIDDLEWARE=["django.middleware.common.CommonMiddleware"],
)
django_app = get_asgi_application()
background = set()


class Account(models.Model):
    id = models.IntegerField(primary_key=True)
    balance = models.IntegerField()

    class Meta:
        app_label, db_table = "bank", "account"


async def app(scope, receive, send):
    global db
    if scope["type"] != "lifespan":
        return await django_app(scope, receive, send)
    await receive()
    async with sdb.asyncio.connect("test.sdb", timeout=100) as db:
        await send({"type": "lifespan.startup.complete"})
        await receive()
        await asyncio.gather(*background)
    await send({"type": "lifespan.shutdown.complete"})


@transaction.atomic
def upload(request, number):
    while part := request.read(65536):
        connection.cursor().execute("INSERT INTO part VALUES (%s, %s)", [number, len(part)])
        if b"!" in part:
            transaction.set_rollback(True)
            return HttpResponse(status=422)
    return HttpResponse()


@transaction.atomic
def move(number):
    Account.objects.filter(id=0).update(balance=models.F("balance") - number)
    connection.sdb.queue("mail").send(str(number))
    Account.objects.filter(id=1).update(balance=models.F("balance") + number)


async def transfer(request, number):
    background.add(asyncio.create_task(db.execute("INSERT INTO audit VALUES (?)", [number])))
    if "stalls" not in request.GET:
        await sync_to_async(move)(number)
        return HttpResponse()
    try:
        async with asyncio.timeout(0.01), db.transaction(immediate=True):
            await db.execute("UPDATE account SET balance = balance + 1")
            await asyncio.Event().wait()
    except TimeoutError:
        return HttpResponse(status=504)


async def visit(request, number):
    await db.execute("INSERT INTO visit VALUES (?, ?)", [number, os.getpid()])
    return HttpResponse()


async def report(request, number):
    try:
        await asyncio.wait_for(db.execute(ENDLESS + "SELECT count(*) FROM n"), 0.005)
    except TimeoutError:
        return HttpResponse(status=504)


def total(request, number):
    return HttpResponse(sum(account.balance for account in Account.objects.all()))


urlpatterns = [path(f"{view.__name__}/<int:number>", view)
               for view in (upload, transfer, visit, report, total)]
