/** node deploy/package/page.mjs: bundles the dashboard's page into dist/dashboard/page, which the gate serves. */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { Script } from 'node:vm'
import { build } from 'esbuild'

const root = resolve(import.meta.dirname, '../..')
const [from, to] = [join(root, 'src/dashboard/page'), join(root, 'dist/dashboard/page')]
const entries = {
  'main.tsx': 'app',
  'styles/app.css': 'app',
  'terminal-main.ts': 'terminal',
  'styles/terminal.css': 'terminal',
}

const { metafile } = await build({
  absWorkingDir: root,
  entryPoints: Object.entries(entries).map(([file, out]) => ({ in: join(from, file), out })),
  outdir: to,
  tsconfig: join(from, 'tsconfig.json'),
  target: ['chrome123', 'firefox120', 'safari17.5'],
  bundle: true,
  minify: true,
  metafile: true,
  logLevel: 'warning',
})
// A syntax error in the output must fail the build, and not the first visit.
for (const filename of ['app.js', 'terminal.js']) new Script(readFileSync(join(to, filename), 'utf8'), { filename })
for (const file of ['index.html', 'terminal.html', 'icon.svg']) copyFileSync(join(from, file), join(to, file))
// For the licences of a package (bundle.mjs).
writeFileSync(join(to, '../inputs.json'), JSON.stringify(Object.keys(metafile.inputs)))
