from django.contrib import admin
from django.contrib.auth.views import LoginView
from django.urls import path
from notes import views

urlpatterns = [
    path("admin/", admin.site.urls),
    path("accounts/login/", LoginView.as_view(template_name="login.html")),
    path("notes", views.notes),
    path("files/<int:id>", views.file),
]
