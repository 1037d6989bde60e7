/** The plan of a restore, as the command line prints it. */
import type { StoreView } from '../../../../manager/store/object-store.ts'
import type {
  BackupOrder,
  PlannedService,
  PlannedStack,
  PlannedVolume,
  RestorePlan,
  VolumeData,
} from '../../../api/generated/cluster-backups.ts'
import { counted, someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { timeText } from '../../../api/swarm/volume/volume-state.ts'
import { humanSize } from '../../../base/human-size.ts'
import { dataText, IMAGE_SOURCE_TEXTS, shortId, stackTitle } from '../model.ts'
import { servicesByStack } from './coverage.ts'

export function describePlan(plan: RestorePlan): readonly string[] {
  return [
    `Backup ${shortId(plan.backupId)} of ${timeText(plan.atMs)}`,
    ...plan.notes.map(note => `  ${note}`),
    ...plan.stacks.flatMap(stack => describeStack(plan, stack)),
  ]
}

/** Whether the user must agree: services are stopped, or data on a node is replaced. */
export function replacesData(view: StoreView, { stack }: BackupOrder, { volumes }: RestorePlan): boolean {
  const isReplaced = ({ step, name }: PlannedVolume): boolean =>
    step === 'restore' && view.volumesNamed(name).some(({ hasData }) => hasData)
  return volumes.some(isReplaced) || (stack !== '' && servicesByStack(view).has(stack))
}

function describeStack(plan: RestorePlan, { name, backupId, atMs, notes, obstacle }: PlannedStack): readonly string[] {
  const services = plan.services.filter(({ stack }) => stack === name)
  const volumes = plan.volumes.filter(({ stack }) => stack === name)
  const size = humanSize(
    volumes.reduce((sum, { bytes }) => sum + bytes, 0),
    3,
  )
  const count = services.filter(({ step }) => step !== 'remove').length
  const source = backupId === plan.backupId ? '' : `, from the newer backup ${shortId(backupId)} of ${timeText(atMs)}`
  const details = [
    ...volumes.flatMap(describeVolume),
    ...services.flatMap(describeService),
    ...notes,
    ...(obstacle === '' ? [] : [`cannot be restored now: ${obstacle}`]),
  ]
  return [
    `  ${stackTitle(name)}: ${counted(count, 'service')}, ${counted(volumes.length, 'volume')} (${size})${source}`,
    ...details.map(line => `    ${line}`),
  ]
}

function describeVolume({ name, step, data, hostname, newer, reason }: PlannedVolume): readonly string[] {
  const action = {
    restore: `gets ${data && textOf(data)}${hostname && data?.place !== 'aside' ? `, on ${hostname}` : ''}`,
    keep: `keeps ${data && textOf(data)}`,
    wait: 'waits without data',
    remove: 'is left out',
  }[step]
  const fateOf = ({ place }: VolumeData): string => (place === 'node' ? 'set aside for a week' : 'not used')
  return [
    `volume ${name} ${action}`,
    ...(reason === '' ? [] : [`  ${reason}`]),
    ...newer.map(each => `  ${step === 'restore' ? 'newer' : 'newest'}, and ${fateOf(each)}: ${textOf(each)}`),
  ]
}

function describeService({ name, step, imageSource, hostnames, unplaced, notes }: PlannedService): readonly string[] {
  const place = hostnames.length === 0 ? '' : ` on ${someNames(hostnames)}`
  const image = IMAGE_SOURCE_TEXTS[imageSource]
  const action = {
    restore: `is restored${place}${image && `; its image is ${image}`}`,
    keep: 'stays as it is',
    wait: 'waits',
    remove: 'is removed',
  }[step]
  return [`service ${name} ${action}`, ...[...(unplaced === '' ? [] : [unplaced]), ...notes].map(note => `  ${note}`)]
}

function textOf({ place, id, hostname, atMs }: VolumeData): string {
  return dataText({ Place: place, ID: id, Node: hostname }, timeText(atMs))
}
