import { ADD_DATABASE, generateWithNpm } from './trial/application.ts'
import { testFramework } from './trial/trial.ts'

/** The generated layout downloads two fonts during the build. */
const DROP_FONTS = String.raw`sed -i '/next\/font/d; s/ = Geist\w*(/ = (/' app/layout.tsx`

testFramework({
  name: 'nextjs',
  sharedFiles: 'node',
  generator: 'create-next-app',
  generate: async line => generateWithNpm('nextjs', `${line} && ${ADD_DATABASE} && ${DROP_FONTS}`),
  chart: 'app/notes/chart.jsx',
  migratedNotes: `-U postgres -tc 'select count(color) from notes'`,
})
