FROM python:3.13-slim AS base
ENV PYTHONDONTWRITEBYTECODE=1
ENV PYTHONUNBUFFERED=1
WORKDIR /app
ARG UID=10001
RUN adduser -D -H -u "${UID}" -s /sbin/nologin appuser
RUN --mount=type=cache,target=/root/.cache/pip \
    --mount=type=bind,source=requirements.txt,target=requirements.txt \
    python -m pip install -r requirements.txt
USER appuser
WORKDIR /app/data
COPY . .
EXPOSE 8000
CMD gunicorn 'app:create_app()' --bind=0.0.0.0:8000
