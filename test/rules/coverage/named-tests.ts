import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { SWARM_CASES } from '../../hosts/long/compatibility/cases/swarm-cases.ts'
import { CLUSTER_SCENARIOS } from '../../hosts/long/compatibility/cluster-cases/all-cases.ts'

const FOLDERS = ['agent', 'manager', 'src', 'test']
const STRING = /'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|`(?:\\.|[^`\\])*`/g
const TITLE = new RegExp(`(?<=^|\\s)test\\(\\s*((?:${STRING.source})(?:\\s*\\+\\s*(?:${STRING.source}))*)`, 'g')

/**
 * Every test as "file: title", as its source says it: a title that is put together has its parts joined, and `${…}` as
 * it stands there. The stories told to a Docker Swarm count as tests, too.
 */
export function namedTests(): ReadonlySet<string> {
  return new Set([
    ...FOLDERS.flatMap(testFiles).flatMap(file =>
      titlesIn(readFileSync(file, 'utf8')).map(title => `${file}: ${title}`),
    ),
    ...Object.entries(CLUSTER_SCENARIOS).flatMap(([area, scenarios]) =>
      scenarios.map(({ name }) => `test/hosts/long/compatibility/differential-cluster.test.ts: ${area}: ${name}`),
    ),
    ...SWARM_CASES.map(
      ({ args }) => `test/hosts/long/compatibility/differential-swarm.test.ts: docker ${args.join(' ')}`,
    ),
  ])
}

export function titlesIn(source: string): readonly string[] {
  return [...source.matchAll(TITLE)].map(([, literals = '']) =>
    [...literals.matchAll(STRING)].map(([literal]) => literal.slice(1, -1).replace(/\\(.)/g, '$1')).join(''),
  )
}

function testFiles(folder: string): readonly string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap(entry => {
    if (entry.name === 'node_modules' || entry.name === 'dist') return []
    const path = join(folder, entry.name)
    if (entry.isDirectory()) return testFiles(path)
    return entry.name.endsWith('.test.ts') ? [path] : []
  })
}
