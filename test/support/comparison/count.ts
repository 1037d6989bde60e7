/** Counts what real projects contain, for the generator. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { featuresOf } from './features.ts'
import type { Model, Project } from './project.ts'

/** The text of counts.tsv: how many projects have each number of services, and how many services each combination. */
export function countFeatures(projects: readonly Project[]): string {
  const services = projects.flatMap(project => {
    // Compose's model no longer shows `env_file`.
    const file = readFileSync(join(project.root, project.folder, project.files[0] ?? ''), 'utf8')
    const written = (parse(file, { merge: true, logLevel: 'silent', maxAliasCount: -1 }) as Partial<Model>).services
    return Object.entries(project.model.services).map(([name, service]) =>
      featuresOf({ ...(written?.[name]?.['env_file'] !== undefined && { env_file: [] }), ...service }, project).join(
        ' ',
      ),
    )
  })
  const sizes = projects.map(({ model }) => String(Object.keys(model.services).length))
  const head = `# ${projects.length} public projects with ${services.length} services`
  return `${[head, ...rowsOf('project', sizes), ...rowsOf('service', services)].join('\n')}\n`
}

function rowsOf(kind: string, values: readonly string[]): readonly string[] {
  const counts = new Map<string, number>()
  for (const value of values.toSorted()) counts.set(value, (counts.get(value) ?? 0) + 1)
  return [...counts].sort(([, a], [, b]) => b - a).map(([value, count]) => `${kind}\t${count}\t${value}`)
}
