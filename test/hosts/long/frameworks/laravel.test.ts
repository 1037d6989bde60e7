/** Only Packagist has Laravel's project template, so the folder `app` has the few files of it that Laravel needs. */
import { generateWithNpm } from './trial/application.ts'
import { testFramework } from './trial/trial.ts'

const FOLDERS = 'bootstrap/cache storage/{app/private,framework/{cache,sessions,views},logs}'
const PACKAGE = JSON.stringify({ type: 'module', scripts: { build: 'vite build' } })
const ADD_VITE = `echo '${PACKAGE}' >package.json && npm install -D vite laravel-vite-plugin`

testFramework({
  name: 'laravel',
  generator: 'composer create-project',
  generate: async () => generateWithNpm('laravel', `mkdir shop && cd shop && mkdir -p ${FOLDERS} && ${ADD_VITE}`),
  chart: 'resources/js/chart.js',
  migratedNotes: `-U postgres -tc 'select count(color) from notes'`,
})
