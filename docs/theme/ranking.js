// mdBook's search adds up single words, so it finds the long tables of the reference before the page of a task. This script
// puts the sections first that share the longest phrase with the query, such as a pasted message. Among the others, it
// prefers short sections, and those outside the reference.
"use strict";

/** @typedef {{ ref: string, score: number, doc: { body: string } }} Result */
/** @typedef {(query: string, options: object) => Result[]} Search */

{
    // Short phrases, such as "an instance and", stand on many pages, so they count only if they are half of the query.
    const MIN_WORDS = 3;
    const LETTERS_OF_LONG_PHRASE = 22;
    const MAX_QUERY_WORDS = 60;
    const LETTERS_OF_LONG_SECTION = 2000;
    const WEIGHT_OF_REFERENCE = 0.6;

    /**
     * Returns the words of a text. All numbers count as one word, because a pasted message has others than the manual.
     * @type {(text: string) => string[]}
     */
    const wordsOf = (text) => text.toLowerCase().replace(/\b\d+\b/g, "0").match(/\w+/g) ?? [];

    /**
     * Returns the length of the longest run of these words that the text has too.
     * @type {(words: string[], text: string) => number}
     */
    const longestPhrase = (words, text) => {
        const plainText = ` ${wordsOf(text).join(" ")} `;
        let longest = 0;
        for (let start = 0; start < words.length; start++) {
            for (let end = start + MIN_WORDS; end <= words.length; end++) {
                const phrase = words.slice(start, end).join(" ");
                if (!plainText.includes(` ${phrase} `)) break;
                longest = Math.max(longest, phrase.length);
            }
        }
        return longest;
    };

    /** @type {(result: Result) => number} */
    const weighted = ({ ref, score, doc }) => {
        const isReference = Reflect.get(window, "search").doc_urls[ref].startsWith("reference/");
        const weight = isReference ? WEIGHT_OF_REFERENCE : 1;
        return (score * weight) / Math.sqrt(Math.max(1, doc.body.length / LETTERS_OF_LONG_SECTION));
    };

    /** @type {{ search: Search }} */
    const index = Reflect.get(globalThis, "elasticlunr").Index.prototype;
    const searchWords = index.search;

    index.search = function (query, options) {
        const words = wordsOf(query).slice(0, MAX_QUERY_WORDS);
        const results = searchWords.call(this, query, options);
        results.sort((one, other) => weighted(other) - weighted(one));
        const measured = results.map((result) => ({ result, length: longestPhrase(words, result.doc.body) }));
        // The manual quotes a message without the program's name, and without the names of the reader's own things.
        const quotable = query.replace(/^sitectl: |`[^`]*`/g, "");
        const minLetters = Math.min(LETTERS_OF_LONG_PHRASE, quotable.length / 2);
        const quoting = measured.filter(({ length }) => length > 0 && length >= minLetters);
        // Sections are numbered in the book's order, in which the pages of tasks come before the reference.
        quoting.sort((one, other) => other.length - one.length || Number(one.result.ref) - Number(other.result.ref));
        return [...new Set([...quoting.map(({ result }) => result), ...results])];
    };
}
