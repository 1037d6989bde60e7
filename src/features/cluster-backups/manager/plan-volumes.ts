/** Decides which data each volume of a restore gets. */
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type { PlannedVolume, VolumeData } from '../../../api/generated/cluster-backups.ts'
import { shortId } from '../model.ts'
import type { StackCopy, VolumeCopyOrder } from './stack-copy.ts'
import { presentVolumes } from './stage-volumes.ts'
import { dataOnNode, surveyVolumes, type DataFacts, type VolumeSurvey } from './survey-volumes.ts'

type Decision = Draft<PlannedVolume>
type Rule = (volume: VolumeSurvey, facts: DataFacts) => Decision | undefined

/** The first rule that applies decides. If none does, the volume waits without data. */
const RULES: readonly Rule[] = [
  keepDataOfRemovedStack,
  keepWhatUndoneRestoreLeft,
  takeBackSetAside,
  restoreSnapshot,
  keepForLackOfSnapshot,
]

/** @returns a row for each of the copy's volumes, in their order @throws ShoalError `cluster-backup-failed` */
export function planVolumes(facts: DataFacts, copy: StackCopy): readonly PlannedVolume[] {
  return surveyVolumes(facts, copy).map(volume => rowOf(copy, volume.order, decide(volume, facts)))
}

function decide(volume: VolumeSurvey, facts: DataFacts): Decision {
  for (const rule of RULES) {
    const decision = rule(volume, facts)
    if (decision !== undefined) return decision
  }
  return { step: 'wait', ...lackOfSnapshot(volume) }
}

/** A removed stack has left its last writes on the node. Only a named backup replaces them. */
function keepDataOfRemovedStack(
  { present, isSameVolume, isStackRemoved }: VolumeSurvey,
  { entry, isNamed }: DataFacts,
): Decision | undefined {
  if (present === undefined || !isSameVolume || !isStackRemoved || isNamed) return undefined
  return keep(present, `that is newer than any backup; --backup ${shortId(entry.id)} replaces it`)
}

/** An undo changes only what its restore has changed. */
function keepWhatUndoneRestoreLeft(volume: VolumeSurvey): Decision | undefined {
  const { present, isSameVolume, isUndo, wasReplaced } = volume
  if (present === undefined || !isSameVolume || !isUndo || wasReplaced) return undefined
  const { source, saved } = volume.order
  const hint = `; "shoal volume restore ${source} --only --backup ${shortId(saved.snapshot)}" takes the backup's`
  return keep(present, `the restore that this undoes has not replaced it${saved.snapshot && hint}`)
}

/** The data that a restore has set aside has every write, unlike the backup before that restore. */
function takeBackSetAside({ setAside, order, present }: VolumeSurvey): Decision | undefined {
  return setAside && { step: 'restore', data: setAside, bytes: order.saved.bytes, newer: present ? [present] : [] }
}

function restoreSnapshot(volume: VolumeSurvey): Decision | undefined {
  const { snapshot, newer, present } = volume
  if (snapshot === undefined) return undefined
  const { id, data, bytes } = snapshot
  const reason = whyIncomplete(volume, snapshot)
  return { step: 'restore', snapshot: id, data, bytes, newer: present ? [...newer, present] : newer, reason }
}

/** Any data is better than none. */
function keepForLackOfSnapshot(volume: VolumeSurvey): Decision | undefined {
  return volume.present && { ...keep(volume.present, ''), ...lackOfSnapshot(volume) }
}

/** Why the snapshot is older than the backup promises; empty if it is not. */
function whyIncomplete(
  { wasReplaced, loss, order: { saved } }: VolumeSurvey,
  { data, isOfBackup }: NonNullable<VolumeSurvey['snapshot']>,
): string {
  if (wasReplaced) return 'it lacks what was written while that restore was downloading'
  if (loss !== undefined && data.atMs < saved.atMs) return loss
  return isOfBackup && saved.error !== '' ? `the backup failed to save it anew: ${saved.error}` : ''
}

function lackOfSnapshot({ loss, newer, order }: VolumeSurvey): Decision {
  return { reason: loss ?? `the backup lacks it: ${order.saved.error}`, isLost: loss !== undefined, newer }
}

function keep(data: VolumeData, reason: string): Decision {
  return { step: 'keep', data, hostname: data.hostname, reason }
}

/** The rows of a stack that has been restored or deployed already, and may have taken writes. */
export function untouchedVolumes(view: StoreView, copy: StackCopy): readonly PlannedVolume[] {
  const present = presentVolumes(view, copy)
  return copy.volumes.map(order => {
    const volume = present.get(order)
    if (volume === undefined) return rowOf(copy, order, { step: 'remove', reason: 'its stack runs without it' })
    const { missing } = volume
    return rowOf(
      copy,
      order,
      missing === undefined ? keep(dataOnNode(view, volume), '') : { step: 'wait', reason: missing },
    )
  })
}

export function rowOf(copy: StackCopy, { record, source }: VolumeCopyOrder, decision: Decision): PlannedVolume {
  return make('PlannedVolume', { ...decision, id: record.id, stack: copy.name, name: source })
}
