# A variable can switch the worker off, by giving it a profile.
x-life:
  steps: []
services:
  web:
    image: example/photos
  worker:
    image: example/photos
    profiles: ['${WORKER_PROFILE:-}']
