"""Creates the table of the outbox."""

from django.db import migrations, models


class Migration(migrations.Migration):
    initial = True
    operations = (
        migrations.CreateModel(
            name="OutboxRow",
            fields=[
                ("id", models.CharField(max_length=32, primary_key=True, serialize=False)),
                ("job_id", models.CharField(max_length=32)),
                ("request", models.TextField(null=True)),
                ("traceparent", models.CharField(max_length=64, null=True)),
                ("created_us", models.BigIntegerField()),
                ("due_ms", models.BigIntegerField(null=True, db_index=True)),
                ("claim", models.CharField(max_length=32, null=True)),
                ("sends", models.IntegerField()),
                ("error", models.TextField(null=True)),
            ],
            options={"db_table": "quorla_outbox", "default_permissions": ()},
        ),
    )
