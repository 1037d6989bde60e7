/** Seeded Compose projects and lives. Their services have the combinations of features that counts.tsv found. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { stringify } from 'yaml'
import { Dice } from '../../hosts/long/builds/generated-builds/dice.ts'
import { FEATURES, HEALTH_CHECK, type Draft } from './features.ts'
import { EDITS, FAULTS, IMAGE_CHECK, type Habit, type Step } from './project.ts'

export const COUNTS_FILE = 'test/support/comparison/counts.tsv'
const SERVICES_MAX = 4
const OWN_STEPS = 3
/** How often a service gets one more feature, drawn evenly, so that the rare ones are played too. */
const RARE_CHANCE = 0.5
const IMAGES = ['postgres:16', 'redis:7-alpine', 'nginx', 'ghcr.io/example/app:${TAG:-latest}']
const NAMES = ['db', 'cache', 'api', 'web', 'worker', 'laravel.test', `with-a-long-name-${'and-more-'.repeat(4)}1`]

type Keys = Record<string, unknown>

interface Planned {
  readonly name: string
  readonly features: Set<string>
  readonly dependencies: Record<string, { readonly condition: string }>
  isJob: boolean
}

/** Writes the project of this seed into the folder. */
export function generateProject(seed: number, folder: string): void {
  const dice = new Dice(seed)
  const planned = plan(dice)
  const files: Record<string, string> = {
    '.env': `PASSWORD="a b#c"\n${dice.chance(0.2) ? 'COLOR=#363636\n' : ''}GREETING=hello # to all\n`,
    '.gitignore': '.env\ndist\ndata\n',
    'token.txt': 'secret\n',
    'settings.ini': '[main]\n',
  }
  let ports = 0
  const port = (): string => `\${PORTS}${ports++}`
  const services = planned.map(each => [each.name, serviceOf(each, planned, { name: each.name, dice, files, port })])
  const volumes = [...JSON.stringify(services).matchAll(/"([\w.-]+):\/var\/lib\/app"/g)].map(([, name]) => [name, {}])
  const own = dice.several(OWN_STEPS, OWN_STEPS, () => dice.pick<Step>([...EDITS, ...FAULTS]))
  const [upgrade, reboot] = [dice.between(0, 2), dice.between(2, OWN_STEPS)]
  const steps = [...own.slice(0, upgrade), 'upgrade', ...own.slice(upgrade, reboot), 'reboot', ...own.slice(reboot)]
  files['compose.yaml'] = stringify(
    {
      'x-life': {
        steps,
        ...(dice.chance(0.3) && { command: 'compose up' }),
        ...(dice.chance(0.5) && { client: 'host' }),
      },
      services: Object.fromEntries(services) as Keys,
      volumes: Object.fromEntries(volumes) as Keys,
      networks: { back: { internal: dice.chance(0.5) } },
      secrets: { token: { file: './token.txt' } },
      configs: { settings: { file: './settings.ini' } },
    },
    { aliasDuplicateObjects: false, version: '1.1' },
  )
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
}

function draw(dice: Dice, kind: 'project' | 'service'): string {
  const rows = readFileSync(COUNTS_FILE, 'utf8')
    .split('\n')
    .map(line => line.split('\t'))
  return dice.weighted(
    rows.filter(([each]) => each === kind).map(([, count, value = '']) => [Number(count), () => value]),
  )
}

/** Services depend only on earlier ones, which get the health check or become the job that the condition needs. */
function plan(dice: Dice): readonly Planned[] {
  const names = NAMES.filter((_, at) => at < SERVICES_MAX).map(name => (dice.chance(0.05) ? dice.pick(NAMES) : name))
  const count = Math.min(Number(draw(dice, 'project')), SERVICES_MAX)
  const planned = [...new Set(names)].slice(0, count).map((name): Planned => {
    const rare = dice.maybe(RARE_CHANCE, () => dice.pick([...FEATURES.keys()]))
    return { name, features: new Set([...draw(dice, 'service').split(' '), ...rare]), dependencies: {}, isJob: false }
  })
  const waits = ({ features }: Planned): number => Number([...features].some(each => each.startsWith('depends_on:')))
  const ordered = planned.toSorted((a, b) => waits(a) - waits(b))
  for (const [at, service] of ordered.entries())
    for (const feature of [...service.features].filter(each => each.startsWith('depends_on:'))) {
      const condition = feature.slice('depends_on:'.length)
      const needsJob = condition === 'service_completed_successfully'
      const isFree = (other: Planned): boolean => !ordered.some(({ dependencies }) => other.name in dependencies)
      const fitting = ordered.slice(0, at).filter(other => (needsJob ? other.isJob || isFree(other) : !other.isJob))
      if (fitting.length === 0) continue
      const other = dice.pick(fitting)
      service.dependencies[other.name] = { condition }
      other.isJob = needsJob
      if (condition === 'service_healthy') other.features.add('healthcheck')
    }
  return ordered
}

function serviceOf(planned: Planned, all: readonly Planned[], draft: Draft): Keys {
  const { dice } = draft
  const { dependencies, isJob } = planned
  const owner = all.find(other => other.name in dependencies && !other.isJob && isSingle(other))
  const isSidecar = planned.features.has('network_mode:service') && owner !== undefined && !isAwaited(planned, all)
  const features = [...planned.features].filter(each => {
    if (isSidecar && /^(ports|expose|networks|hostname|extra_hosts|links|sysctls|replicas)/.test(each)) return false
    if (isJob && /^(ports|restart:(always|unless)|replicas)/.test(each)) return false
    return !(
      each === 'replicas' &&
      !isSingle(planned) &&
      [...planned.features].some(other => /^(ports|container_name)/.test(other))
    )
  })
  const keys = features.reduce<Keys>((sum, each) => merge(sum, FEATURES.get(each)?.keys?.(draft) ?? {}), {})
  if ('mem_limit' in keys && features.includes('limits')) delete keys['mem_limit']
  const image = dice.maybe(0.15, () => 'VOLUME /var/lib/image')
  const isBuilt = features.includes('build')
  if (isBuilt && dice.chance(0.3)) image.push(IMAGE_CHECK)
  return {
    ...(isBuilt ? { build: '.' } : { image: imageFor(keys, dice) }),
    ...keys,
    ...(isSidecar && { network_mode: `service:${owner.name}` }),
    ...(features.includes('links') && owner && { links: [`${owner.name}:linked`] }),
    ...(Object.keys(dependencies).length > 0 && { depends_on: dependencies }),
    'x-stand-in': { habits: habitsOf(planned, keys, dice), ...(image.length > 0 && { image }) },
  }
}

/** Two databases on one volume would corrupt it, which Shoal refuses. */
function imageFor(keys: Keys, dice: Dice): string {
  const image = dice.pick(IMAGES)
  return JSON.stringify(keys).includes('"shared:') && /^(postgres|redis)/.test(image) ? 'nginx' : image
}

function isSingle({ features }: Planned): boolean {
  return !features.has('replicas') && !features.has('network_mode:service')
}

function isAwaited({ name }: Planned, all: readonly Planned[]): boolean {
  return all.some(({ dependencies }) => name in dependencies)
}

/** Only habits with which the project would work under Compose: what exits early must be restarted, or wait. */
function habitsOf({ isJob, dependencies }: Planned, keys: Keys, dice: Dice): readonly Habit[] {
  const conditions = Object.values(dependencies).map(({ condition }) => condition)
  const waits = conditions.length > 0 && !conditions.includes('service_started')
  if (isJob) return waits ? ['job', 'exits-alone'] : ['job']
  const restarts = ['always', 'unless-stopped', 'on-failure'].includes(String(keys['restart']))
  const isChecked = keys['healthcheck'] === HEALTH_CHECK
  const alone: Habit[] = [
    ...(waits || (restarts && !isChecked) ? ['exits-alone' as const] : []),
    ...(waits && restarts && isChecked ? ['hangs-alone' as const] : []),
  ]
  const mayWrite = !('user' in keys) && !('cap_drop' in keys)
  return [
    ...dice.maybe(alone.length > 0 ? 0.7 : 0, () => dice.pick(alone)),
    ...dice.maybe(0.08, () => 'slow' as const),
    ...dice.maybe(0.15, () => 'supervised' as const),
    ...dice.maybe(mayWrite ? 0.3 : 0, () => 'writes-configuration' as const),
  ]
}

function merge(one: Keys, other: Keys): Keys {
  const merged = Object.entries(other).map(([key, value]) => {
    const given = one[key]
    if (Array.isArray(given) && Array.isArray(value)) return [key, [given, value].flat()]
    return [key, typeof given === 'object' && typeof value === 'object' ? { ...given, ...value } : value]
  })
  return { ...one, ...(Object.fromEntries(merged) as Keys) }
}
