import { ADD_DATABASE, generateWithNpm } from './trial/application.ts'
import { testFramework } from './trial/trial.ts'

testFramework({
  name: 'sveltekit',
  sharedFiles: 'node',
  generator: 'sv create',
  generate: async line => generateWithNpm('sveltekit', `${line} && ${ADD_DATABASE}`),
  chart: 'src/routes/notes/Chart.svelte',
  migratedNotes: `-U postgres -tc 'select count(color) from notes'`,
})
