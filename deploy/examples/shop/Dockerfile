FROM python:3.11-slim
ENV PYTHONUNBUFFERED=1
WORKDIR /app
COPY requirements.txt .
RUN pip install --no-cache-dir -r requirements.txt
COPY migrations migrations
COPY *.py ./
USER nobody
EXPOSE 8000
CMD ["gunicorn", "--bind", ":8000", "--workers", "2", "--preload", "web:app"]
