/** `import-files.js FILE…` runs the tests of several files in one process. */
import { before } from 'node:test'
import { pathToFileURL } from 'node:url'

// Otherwise a test could start before the rest of its file is evaluated.
let begin = (): void => undefined
const imported = new Promise<void>(resolve => (begin = resolve))
before(() => imported)
for (const file of process.argv.splice(2)) await import(pathToFileURL(file).href)
begin()
