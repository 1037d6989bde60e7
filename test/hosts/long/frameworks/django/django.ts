import { generateInImage, type Framework } from '../trial/application.ts'

const ADD_NOTES = `python manage.py startapp notes && echo 'INSTALLED_APPS += ["notes"]' >>config/settings.py`

export const DJANGO: Framework = {
  name: 'django',
  generator: 'django-admin startproject',
  generate: async line => generateInImage('python', `${line} && ${ADD_NOTES}`),
  chart: 'notes/static/chart.js',
  migratedNotes: `-U postgres -tc 'select count(color) from notes_note'`,
}
