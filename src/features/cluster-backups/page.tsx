import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { Answers } from '../../api/engine/answers.ts'
import { counted, dayAndTime, duration, sentence, size } from '../../dashboard/model/format.ts'
import { useDashboard, usePoll } from '../../dashboard/page/dashboard.ts'
import { Dialog } from '../../dashboard/page/dialog.tsx'
import { Button, Facts, Panel, FetchError, Table, When } from '../../dashboard/page/components.tsx'
import { Prose } from '../../dashboard/page/trouble-list.tsx'
import { request } from '../../dashboard/page/session.ts'
import {
  BACKUPS_PATH,
  dataText,
  IMAGE_SOURCE_TEXTS,
  shortId,
  type BackupEntryJson,
  type BackupOrderJson,
  type RestorePlanJson,
  type StackProtectionJson,
  type VolumeDataJson,
} from './model.ts'

const POLL_MS = 3_000
const RUN_POLL_MS = 1_000

interface OfStack {
  readonly stack: string
}

/** The panel of a stack's backups, with the buttons that back it up and restore it. Only administrators may read it. */
export function StackBackups({ stack }: OfStack): VNode {
  const { session, showDialog } = useDashboard()
  const { value, error, refresh } = usePoll(session, BACKUPS_PATH, POLL_MS)
  const [runId, setRunId] = useState<string>()
  const { Plan, Stacks, Runs = [] } = value ?? {}
  const protection = Stacks?.find(({ Stack }) => Stack === stack)
  const start = async (verb: 'create' | 'restore', order: BackupOrderJson = {}): Promise<void> => {
    const body = { ...order, Stack: stack }
    setRunId((await request(session, 'POST', `${BACKUPS_PATH}/${verb}`, body)).ID)
  }
  const backUp = (
    <Dialog title={`Back up ${stack}?`} action="Back up" onSubmit={async () => start('create')}>
      <p>
        Its services and {counted(protection?.Volumes ?? 0, 'volume')} are saved to <code>{Plan?.Repository}</code>.
        Tasks with volumes may pause for a moment.
      </p>
      <LeftOut protection={protection} />
    </Dialog>
  )
  const restore = <RestoreDialog stack={stack} onRestore={async Backup => start('restore', { Backup })} />
  const buttons = (
    <>
      <Button onClick={() => showDialog(backUp)}>Back up…</Button>
      <Button onClick={() => showDialog(restore)}>Restore…</Button>
    </>
  )
  return (
    <Panel title="Backups" side={Plan && buttons}>
      <div class="backups">
        <FetchError what="The backups" error={error} />
        {value && !Plan && <Prose text={'Backups are off. "shoal backup enable FILE" turns them on.'} />}
        {Plan && protection && <Protection protection={protection} next={Plan.Next} />}
        {protection?.TestError && <p class="failure">{sentence(protection.TestError)}</p>}
        {protection?.Untested.map(what => (
          <p class="warning">Not tested: {what}</p>
        ))}
        {Plan?.Problems.map(problem => (
          <p class="warning">{sentence(problem)}</p>
        ))}
        {Plan && <LeftOut protection={protection} />}
        {Runs.filter(({ ID, Stack }) => ID !== runId && [stack, ''].includes(Stack)).map(run => (
          <p class="change">
            A {run.Action} is running in the cluster: {run.Progress}
          </p>
        ))}
        {runId !== undefined && <Run key={runId} id={runId} onEnd={refresh} />}
      </div>
    </Panel>
  )
}

function Protection({ protection, next }: { readonly protection: StackProtectionJson; readonly next: string }): VNode {
  const { Volumes, Last, Size, LastTest, TestError } = protection
  const test = (
    <>
      {TestError === '' ? 'passed' : 'failed'} <When time={LastTest} />
    </>
  )
  return (
    <Facts
      facts={{
        Volumes: Last === '' ? Volumes : `${Volumes} (${size(Size)})`,
        'Last backup': Last === '' ? 'never' : <When time={Last} />,
        'Next backup': <When time={next} />,
        'Last test': LastTest === '' ? 'never' : test,
      }}
    />
  )
}

function LeftOut({ protection }: { readonly protection: StackProtectionJson | undefined }): VNode {
  return (
    <>
      {protection?.LeftOut.map(what => (
        <p class="warning">Left out: {what}</p>
      ))}
    </>
  )
}

/** Shows the progress of a backup or restore that this page has started, and then its result. */
function Run({ id, onEnd }: { readonly id: string; readonly onEnd: () => void }): VNode {
  const [hasEnded, setEnded] = useState(false)
  const path = hasEnded ? undefined : (`${BACKUPS_PATH}/runs/${id}` as const)
  const { value: run, error } = usePoll(useDashboard().session, path, RUN_POLL_MS)
  useEffect(() => {
    if (run?.Ended !== true) return
    setEnded(true)
    onEnd()
  }, [run?.Ended])
  return (
    <div class="run" role="status">
      {run && !run.Ended && <b class="change">{run.Progress || `The ${run.Action} is queued`}</b>}
      {run?.Ended && !run.Error && <b class="good">The {run.Action} has succeeded</b>}
      {run?.Error && (
        <b class="failure">
          The {run.Action} has failed: {run.Error}
        </b>
      )}
      {run?.Lines.map(line => (
        <p>{line}</p>
      ))}
      <FetchError what="Its progress" error={error} />
    </div>
  )
}

/** Lets the person choose one of the stack's backups, and shows the plan of its restore. */
function RestoreDialog({ stack, onRestore }: OfStack & { readonly onRestore: (id: string) => Promise<void> }): VNode {
  const { nowMs } = useDashboard()
  const found = useRepository('search', {})
  const entries = found.value?.filter(({ Stacks }) => Stacks.includes(stack)).toReversed()
  const [id, choose] = useState('')
  const plan = useRepository('plan', entries?.length ? { Stack: stack, Backup: id } : undefined)
  const error = found.error ?? plan.error
  const submit = async (): Promise<void> => {
    if (plan.value === undefined) throw new Error('Nothing is restored before its plan is shown.')
    await onRestore(plan.value.Plan?.Choice ?? plan.value.Backup)
  }
  return (
    <Dialog title={`Restore ${stack}?`} action="Restore" onSubmit={submit}>
      <label class="field">
        <span>Backup</span>
        <select value={id} onChange={event => choose(event.currentTarget.value)}>
          <option value="">The newest data of each volume</option>
          {entries?.map(entry => (
            <option value={entry.ID}>{entryText(entry, nowMs)}</option>
          ))}
        </select>
      </label>
      <div role="status">
        {plan.value?.Plan ? (
          <PlanTables plan={plan.value.Plan} />
        ) : plan.value ? (
          <pre class="text">{plan.value.Lines.join('\n')}</pre>
        ) : error === undefined ? (
          <p class="dim">
            {entries?.length === 0 ? `The repository has no backup of ${stack}.` : 'Reading the repository…'}
          </p>
        ) : (
          <p class="failure">{sentence(error)}</p>
        )}
      </div>
      {plan.value?.ReplacesData && (
        <p class="warning">
          This stops the present services, and replaces them and their data. That data is set aside for a week.
        </p>
      )}
    </Dialog>
  )
}

function PlanTables({ plan }: { readonly plan: RestorePlanJson }): VNode {
  const { nowMs } = useDashboard()
  const when = (time: string): string => `${dayAndTime(Date.parse(time))} (${duration(nowMs - Date.parse(time))} ago)`
  const textOf = (data: VolumeDataJson): string => dataText(data, data.Time && when(data.Time))
  return (
    <div class="backups restore-plan">
      {plan.Stacks.map(({ Backup, Time, Obstacle }) => (
        <>
          <p>
            Backup {shortId(Backup)} of {when(Time)}
          </p>
          {Obstacle && <p class="failure">{sentence(Obstacle)}</p>}
        </>
      ))}
      {plan.Volumes.length > 0 && (
        <Table label="Volumes" columns={['Volume', 'Step', 'Data', 'Node', 'Newer data']} isStacked>
          {plan.Volumes.map(({ Name, Step, Data, Node, Newer, Reason }) => (
            <tr>
              <th scope="row">{Name}</th>
              <td>{Step}</td>
              <td>{[Data && textOf(Data), Reason].filter(Boolean).join('; ')}</td>
              <td>{Node}</td>
              <td class="warning">{Newer.map(textOf).join('; ')}</td>
            </tr>
          ))}
        </Table>
      )}
      <Table label="Services" columns={['Service', 'Step', 'Image', 'Nodes', 'Notes']} isStacked>
        {plan.Services.map(({ Name, Step, ImageSource, Nodes, Unplaced, Notes }) => (
          <tr>
            <th scope="row">{Name}</th>
            <td>{Step}</td>
            <td>{IMAGE_SOURCE_TEXTS[ImageSource]}</td>
            <td>{Nodes.join(', ')}</td>
            <td class="warning">{[Unplaced, ...Notes].filter(Boolean).join('; ')}</td>
          </tr>
        ))}
      </Table>
      {[...plan.Notes, ...plan.Stacks.flatMap(({ Notes }) => Notes)].map(note => (
        <p class="warning">{sentence(note)}</p>
      ))}
    </div>
  )
}

function entryText({ ID, Time, Reason, Failures }: BackupEntryJson, nowMs: number): string {
  const atMs = Date.parse(Time)
  const reason = ['deployment', 'restore'].includes(Reason) ? `before ${Reason}` : Reason
  const notes = [`${duration(nowMs - atMs)} ago`, reason, shortId(ID), ...(Failures > 0 ? ['incomplete'] : [])]
  return `${dayAndTime(atMs)} (${notes.join(', ')})`
}

/**
 * Asks the repository once for each order, and never polls, because that may cost time and money. The answer to an
 * earlier order is not returned, so that no plan is shown for another backup than the chosen one.
 */
function useRepository<Verb extends 'search' | 'plan', T = Answers[`POST /shoal/cluster-backups/${Verb}`]>(
  verb: Verb,
  order: BackupOrderJson | undefined,
): { readonly value?: T; readonly error?: string } {
  const { session } = useDashboard()
  const key = JSON.stringify(order ?? null)
  const [result, setResult] = useState<{ readonly key?: string; readonly value?: T; readonly error?: string }>({})
  useEffect(() => {
    if (order === undefined) return undefined
    const life = new AbortController()
    request<'POST', string>(session, 'POST', `${BACKUPS_PATH}/${verb}`, order, life.signal).then(
      value => setResult({ key, value: value as T }),
      (error: Error) => life.signal.aborted || setResult({ key, error: error.message }),
    )
    return () => life.abort()
  }, [key])
  return result.key === key ? result : {}
}
