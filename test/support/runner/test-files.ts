import { readdirSync } from 'node:fs'
import { join, sep } from 'node:path'

const FOLDERS = ['src', 'agent', 'manager', 'test']
const RAFT = 'manager/raft-ts/'

/** Every test file, named by its source from the repository's root. */
export function listTestFiles(root = '.'): readonly string[] {
  return FOLDERS.flatMap(folder =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .map(name => name.replaceAll(sep, '/'))
      .filter(name => name.endsWith('.test.ts') && !/(^|\/)(dist|node_modules)\//.test(name))
      .map(name => `${folder}/${name}`),
  ).sort()
}

/** The compiler's output for a source. */
export function builtFile(source: string): string {
  const built = source.startsWith(RAFT) ? `${RAFT}dist/${source.slice(RAFT.length)}` : `dist/${source}`
  return built.replace(/\.ts$/, '.js')
}
