from .production import *

STORAGES["default"] = {"BACKEND": "notes.storage.DatabaseStorage"}
