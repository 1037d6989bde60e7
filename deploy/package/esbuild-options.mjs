/** The options with which esbuild reads the TypeScript sources. It needs nothing from tsc. */
import { join, relative, resolve, sep } from 'node:path'

const root = resolve(import.meta.dirname, '../..')
/** embed-scripts.mjs and stamp.mjs write these modules to dist/. */
const GENERATED = /\.(sh|lua)\.js$|[\\/]build-id\.ts$/

export const generatedOrSource = path =>
  GENERATED.test(path) && !path.startsWith(join(root, 'dist', sep))
    ? join(root, 'dist', relative(root, path)).replace(/\.ts$/, '.js')
    : path

function useGenerated(context) {
  context.onResolve({ filter: GENERATED }, ({ path, resolveDir }) => ({
    path: generatedOrSource(resolve(resolveDir, path)),
  }))
}

export const FROM_SOURCES = {
  absWorkingDir: root,
  platform: 'node',
  target: 'node20',
  bundle: true,
  alias: { 'raft-ts': './manager/raft-ts' },
  plugins: [{ name: 'generated', setup: useGenerated }],
  logLevel: 'warning',
}
