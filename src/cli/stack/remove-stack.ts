import { poll } from '../../base/async/poll.ts'
import { captureText, hasText } from '../../client/error-text.ts'
import { print, type CliContext } from '../cli-context.ts'
import { isShoalServer, stackFilter, stackPath, stackServices } from './stack-services.ts'

const REMOVAL_POLL_MS = 200
const SILENT_WAIT_MS = 30_000

/**
 * Removes all objects of a stack. A missing stack is no error, since scripts repeat the removal.
 * @param sparesAttached keep the networks that plain containers have joined, as Compose does, instead of failing
 */
export async function removeStack(
  context: CliContext,
  name: string,
  wait: boolean,
  { mayBeEmpty = false, sparesAttached = false } = {},
): Promise<void> {
  const api = context.api()
  const hasRemoved = (await isShoalServer(context))
    ? await removeAtomically(context, name).catch(async (error: unknown) => {
        if (!sparesAttached || !hasText(error, 'attachedContainer')) throw error
        return removeOneByOne(context, name)
      })
    : await removeOneByOne(context, name)
  if (!hasRemoved && !mayBeEmpty) context.stderr.write(`Nothing found in stack: ${name}\n`)
  const isGone = async (): Promise<boolean> => (await api.get('/tasks', { filters: stackFilter(name) })).length === 0
  const pollOptions = { clock: context.clock, signal: context.signal, intervalMs: REMOVAL_POLL_MS }
  if (!wait || (await poll(isGone, { ...pollOptions, timeoutMs: SILENT_WAIT_MS }))) return
  context.stderr.write(
    `Still waiting for tasks of ${name} to stop: see "shoal stack ps ${name}". If their node is down, bring it back ` +
      'or remove it. Ctrl-C ends only the wait.\n',
  )
  await poll(isGone, pollOptions)
}

async function removeAtomically(context: CliContext, name: string): Promise<boolean> {
  const { Changes } = await context.api().json('DELETE', stackPath(name))
  for (const { Kind, Name } of Changes) print(context, `Removing ${Kind} ${Name}`)
  return Changes.length > 0
}

async function removeOneByOne(context: CliContext, name: string): Promise<boolean> {
  const api = context.api()
  const filters = stackFilter(name)
  const [services, networks, secrets, configs] = await Promise.all([
    stackServices(context, name),
    api.get('/networks', { filters }),
    api.get('/secrets', { filters }),
    api.get('/configs', { filters }),
  ])
  const all = [
    ...services.map(({ ID, Spec }) => ['service', ID, Spec?.Name] as const),
    ...secrets.map(({ ID, Spec }) => ['secret', ID, Spec?.Name] as const),
    ...configs.map(({ ID, Spec }) => ['config', ID, Spec?.Name] as const),
    ...networks.map(({ Id, Name }) => ['network', Id, Name] as const),
  ]
  for (const [kind, id = '', objectName = ''] of all) {
    let line = `Removing ${kind} ${objectName}`
    try {
      await api.delete(`/${kind}s/${id}`)
    } catch (error) {
      const [container] = captureText(error, 'attachedContainer')
      if (container === undefined) throw error
      line = `Keeping network ${objectName}: ${container} is attached to it`
    } finally {
      print(context, line)
    }
  }
  return all.length > 0
}
