from uuid import uuid4
from django.core.files.base import ContentFile
from django.core.files.storage import Storage
from django.db import connection


class DatabaseStorage(Storage):
    def get_available_name(self, name, max_length=None):
        return uuid4().hex

    def _save(self, name, content):
        with connection.cursor() as cursor:
            cursor.execute("insert into uploads values (%s, %s)", [name, content.read()])
        return name

    def _open(self, name, mode):
        with connection.cursor() as cursor:
            cursor.execute("select content from uploads where name = %s", [name])
            return ContentFile(cursor.fetchone()[0], name)
