from django.contrib.auth.decorators import login_required
from django.forms import modelform_factory
from django.http import FileResponse, HttpResponse
from django.shortcuts import render
from .models import Note

NoteForm = modelform_factory(Note, fields=["text", "file"])


@login_required
def notes(request):
    if request.method == "GET":
        return render(request, "notes.html", {"form": NoteForm()})
    return HttpResponse(f"/files/{NoteForm(request.POST, request.FILES).save().id}")


@login_required
def file(request, id):
    return FileResponse(Note.objects.get(id=id).file)
