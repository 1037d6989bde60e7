/** Compose files as people write them mean to `shoal stack` what they mean to today's Compose. */
import assert from 'node:assert/strict'
import { existsSync, readdirSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { loadStack } from '../../../../src/compose/load/load-stack.ts'
import type { StackModel } from '../../../../src/compose/model.ts'
import { CURRENT_DOCKER, unpackCurrentDocker } from '../../../support/current-docker.ts'
import { run } from '../../../support/lab.ts'

const FOLDER = resolve('test/contracts/stack-files/compose')
const FILES = ['compose.yaml', 'compose.override.yaml']
const ENVIRONMENT = { HOME: '/root', GRAFANA_PASSWORD: 'secret' }
/** `docker stack deploy` takes these files, too, so they mean here what they mean there: the guide has a table. */
const AS_DOCKER_STACK: Readonly<Record<string, readonly string[]>> = {
  django: ['services.web.build', 'services.web.environment', 'services.db.environment'],
  'wordpress-ci': ['services.wordpress.depends_on'],
}

await unpackCurrentDocker()

for (const project of readdirSync(FOLDER))
  test(`shoal stack reads the project ${project} as Compose does`, async () => {
    const folder = join(FOLDER, project)
    const variables = Object.entries(ENVIRONMENT).map(([name, value]) => `${name}=${value}`)
    const compose = [CURRENT_DOCKER.compose, '--project-directory', folder, 'config']
    const { status, stdout, stderr } = await run('env', ['-i', ...variables, ...compose])
    assert.equal(status, 0, stderr)
    const options = { folder, environment: ENVIRONMENT, omitsData: true }
    const theirs = await loadStack({ ...options, files: ['-'], stdin: Buffer.from(stdout) })
    const own = await loadStack({ ...options, files: FILES.filter(file => existsSync(join(folder, file))) })
    const [services, theirServices] = [servicesOf(own), servicesOf(theirs)]
    const differences = Object.entries(theirServices).flatMap(([name, service]) =>
      [...new Set([...Object.keys(service), ...Object.keys(services[name] ?? {})])]
        .filter(key => !isDeepStrictEqual(service[key], services[name]?.[key]))
        .map(key => `services.${name}.${key}`),
    )
    const about = JSON.stringify([services, theirServices], undefined, 1)
    assert.deepEqual(Object.keys(services).sort(), Object.keys(theirServices).sort())
    assert.deepEqual(differences.sort(), (AS_DOCKER_STACK[project] ?? []).toSorted(), about)
    assert.deepEqual(objectsOf(own), objectsOf(theirs))
  })

type Members = Readonly<Record<string, unknown>>

/** Compose writes out what a service has by default. */
const DEFAULTS: readonly (readonly [key: string, value: unknown])[] = [
  ['create_host_path', true],
  ['dockerfile', 'Dockerfile'],
  ['mode', 'ingress'],
  ['permissions', 'rwm'],
  ['protocol', 'tcp'],
  ['required', true],
]

function servicesOf({ services }: StackModel): Readonly<Record<string, Members>> {
  return Object.fromEntries(
    Object.entries(services).map(([name, { networks = {}, secrets = [], extra_hosts: hosts = [], ...service }]) => {
      const isOnDefault = isDeepStrictEqual({ ...networks }, { default: null })
      const named = secrets.map(({ target, source, ...rest }) => {
        return { source, ...rest, target: target ?? `/run/secrets/${source}` }
      })
      const whole = { ...service, extra_hosts: hosts.toSorted(), secrets: named, ...(isOnDefault ? {} : { networks }) }
      return [name, (withoutDefaults(whole) ?? {}) as Members]
    }),
  )
}

/** Networks, volumes, secrets and configs, without the names that they have by default. */
function objectsOf({ networks, volumes, secrets, configs }: StackModel): unknown {
  const kinds = Object.entries({ networks, volumes, secrets, configs }).map(([kind, objects]) => {
    const named = Object.entries(objects as Readonly<Record<string, Members>>).map(
      ([key, { name, ...object }]): [string, Members] => [
        key,
        { ...object, ...(String(name).endsWith(`_${key}`) ? {} : { name }) },
      ],
    )
    return [kind, Object.fromEntries(named)]
  })
  return withoutDefaults(Object.fromEntries(kinds))
}

function withoutDefaults(value: unknown): unknown {
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map(withoutDefaults)
  if (typeof value === 'string') return value.replace(/(?<=.)\/$/, '')
  if (typeof value !== 'object' || value === null) return value === false || value === 0 ? undefined : value
  const members = Object.entries(value)
    // Compose prints absolute paths.
    .filter(([key]) => key !== 'relative')
    .filter(([key, member]) => !DEFAULTS.some(([name, usual]) => key === name && member === usual))
    .map(([key, member]) => [key, withoutDefaults(member)])
    .filter(([, member]) => member !== undefined && member !== '')
  return members.length === 0 ? undefined : Object.fromEntries(members)
}
