'use client'
import dynamic from 'next/dynamic'
import { useEffect, useState } from 'react'

const Chart = dynamic(() => import('./chart.jsx'), { ssr: false })

export default function ShowChart() {
  const [state, setState] = useState('loading')
  useEffect(() => setState('ready'), [])
  return (
    <div>
      <button id="show" disabled={state === 'loading'} onClick={() => setState('shown')}>
        Show
      </button>
      {state === 'shown' && <Chart />}
    </div>
  )
}
