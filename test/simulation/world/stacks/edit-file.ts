/** How people change their stack files between two deployments. */
import { isGoodImage } from '../behaviour.ts'
import type { ServiceFile, StackFile } from '../stack-file.ts'
import type { Draft } from '../story.ts'

const STACKS = ['shop', 'blog'] as const
const SERVICES = ['web', 'api', 'db', 'worker'] as const
const BAD_IMAGES = [
  ...(['crashes-1s', 'crashes-2s', 'crashes-4s', 'crashes-40s', 'exits-20s'] as const),
  ...(['unhealthy', 'stuck', 'missing', 'errors'] as const),
] as const

/** The next version of an image. In seeds with bad versions, two in five are bad. */
export function nextImage(draft: Draft, isJob = false): string {
  const isBad = draft.has('bad versions') && draft.dice.chance(0.4)
  if (isJob) return `${isBad ? 'crashes-2s' : draft.dice.pick(['exits-3s', 'exits-50s'])}:${draft.next()}`
  return `${isBad ? draft.dice.pick(BAD_IMAGES) : 'app'}:${draft.next()}`
}

/** Whether the service's tasks are meant to end. */
export function runsOnce({ mode, labels }: ServiceFile): boolean {
  return mode?.endsWith('job') === true || labels?.['swarm.cronjob.enable'] !== undefined
}

/** A new file, or the last one of a stack with up to two changes. With none, it is the retry of a pipeline. */
export function drawFile(draft: Draft): StackFile {
  const { dice } = draft
  const name = dice.chance(0.8) ? STACKS[0] : STACKS[1]
  const known = draft.stacks.get(name)
  let file = known ?? { name, services: [] }
  const edits = known === undefined ? dice.between(1, 3) : dice.pick([0, 1, 1, 1, 1, 2, 2])
  for (let count = 0; count < edits; count++) file = known === undefined ? addService(file, draft) : edit(file, draft)
  draft.stacks.set(name, file)
  return file
}

function addService(file: StackFile, draft: Draft): StackFile {
  const name = freeName(file, draft)
  return name === undefined ? file : { ...file, services: [...file.services, draft.drawService(name, file)] }
}

function freeName({ services }: StackFile, { dice }: Draft): string | undefined {
  return dice.pick(SERVICES.filter(name => services.every(service => service.name !== name)))
}

function edit(file: StackFile, draft: Draft): StackFile {
  const { dice } = draft
  const chosen = draft.pickBusy(file.services, ({ name }) => `${file.name}_${name}`)
  if (chosen === undefined) return addService(file, draft)
  const replace = (...services: readonly ServiceFile[]): StackFile => ({
    ...file,
    services: file.services.flatMap(service => (service === chosen ? services : service)),
  })
  const others = replace()
  const edits: readonly (readonly [weight: number, () => StackFile])[] = [
    [10, () => replace({ ...chosen, image: nextImage(draft, runsOnce(chosen)) })],
    [2, () => (chosen.replicas === undefined ? file : replace({ ...chosen, replicas: dice.between(0, 4) }))],
    [2, () => ({ ...file, data: `data${draft.next()}` })],
    [2, () => replace(withOtherSettings(chosen, others, draft))],
    [1, () => replace({ ...chosen, name: freeName(file, draft) ?? chosen.name })],
    [1, () => addService(file, draft)],
    [1, () => (others.services.length === 0 ? file : others)],
  ]
  return dice.weighted(edits, ([weight]) => weight)?.[1]() ?? file
}

/** The mode cannot change, so it stays. So does a good image, so that only the settings make the update. */
function withOtherSettings(old: ServiceFile, others: StackFile, draft: Draft): ServiceFile {
  const drawn = draft.drawService(old.name, others)
  if (drawn.mode !== old.mode || runsOnce(drawn) !== runsOnce(old)) return old
  return isGoodImage(old.image) ? { ...drawn, image: old.image } : drawn
}
