from django.db import migrations, models


def add_user(apps, editor):
    apps.get_model("auth", "User").objects.create_user("ada", password="sesame")


class Migration(migrations.Migration):
    dependencies = [("auth", "0012_alter_user_first_name_max_length")]
    operations = [
        migrations.CreateModel(
            "Note",
            [("id", models.BigAutoField(primary_key=True)), ("text", models.CharField()), ("file", models.FileField())],
        ),
        migrations.RunPython(add_user),
    ]
