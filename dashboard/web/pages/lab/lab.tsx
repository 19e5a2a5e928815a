/** The lab: questions with their tables, and the shortest way to each trouble. The part after `#` says where one is. */
import type { ReactNode } from 'react'
import { usePlace } from './address.ts'
import { ArrowheadMarkers } from './diagram/thumbnail.tsx'
import { OverTime } from './over-time.tsx'
import { Questions } from './questions.tsx'
import { Steps } from './steps.tsx'

export function Lab(): ReactNode {
  const place = usePlace()
  return (
    <>
      <ArrowheadMarkers />
      {place.page === 'questions' && <Questions {...place} />}
      {place.page === 'time' && <OverTime lesson={place.lesson} />}
      {place.page === 'steps' && (
        <Steps key={`${place.lesson.name}/${place.protocol}/${place.trouble}`} {...place} />
      )}
    </>
  )
}
