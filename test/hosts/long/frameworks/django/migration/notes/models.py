from django.db import models


class Note(models.Model):
    text = models.CharField()
    file = models.FileField()
    color = models.CharField(null=True, default="red")
