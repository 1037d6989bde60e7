import type { VNode } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { linkTo, useDashboard } from './dashboard.ts'
import { Icon } from './components.tsx'

const RESULTS_MAX = 8

/** Finds a service, node or task by a part of its name. `/` focuses it, and Enter opens the first result. */
export function Find(): VNode {
  const { overview } = useDashboard()
  const [text, setText] = useState('')
  const input = useRef<HTMLInputElement>(null)
  useEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      if (event.key !== '/' || (event.target as Element).matches('input, textarea')) return
      event.preventDefault()
      input.current?.focus()
    }
    addEventListener('keydown', onKey)
    return () => removeEventListener('keydown', onKey)
  }, [])
  const query = text.trim().toLowerCase()
  const results =
    query === ''
      ? []
      : [
          ...[...overview.services.values()].map(({ service: { name } }) => ({ kind: 'service', name, key: name })),
          ...[...overview.nodes.values()].map(({ node: { name, id } }) => ({ kind: 'node', name, key: id })),
          ...[...overview.slots.values()].map(({ name, key }) => ({ kind: 'task', name, key })),
        ]
          .filter(({ name }) => name.toLowerCase().includes(query))
          .sort((one, other) => Number(other.name === query) - Number(one.name === query))
          .slice(0, RESULTS_MAX)
  return (
    <form
      class="find"
      role="search"
      onSubmit={event => {
        event.preventDefault()
        if (results[0] !== undefined) location.hash = linkTo(results[0].kind, results[0].key)
      }}
    >
      <Icon name="search" />
      <input
        ref={input}
        aria-label="Find a service, task or node"
        placeholder="Find a service, task or node"
        value={text}
        onInput={event => setText(event.currentTarget.value)}
      />
      <kbd aria-hidden="true">/</kbd>
      {query !== '' && (
        <div class="results">
          {results.length === 0 && <small>Nothing has this name</small>}
          {results.map(({ kind, name, key }) => (
            <a href={linkTo(kind, key)}>
              {name} <small>{kind}</small>
            </a>
          ))}
        </div>
      )}
    </form>
  )
}
