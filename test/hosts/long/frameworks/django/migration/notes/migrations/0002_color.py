from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("notes", "0001_initial")]
    operations = [
        migrations.AddField("note", "color", models.CharField(null=True)),
        migrations.AlterField("note", "color", models.CharField(null=True, default="red")),
    ]
