import { allVariants, nameOf, pairwiseVariants } from '../matrix.ts'
import { describeContract } from '../suite.ts'

const pairwise = pairwiseVariants().map(nameOf)

await describeContract(
  '[DC1]',
  allVariants.filter(variant => !pairwise.includes(nameOf(variant))),
)
