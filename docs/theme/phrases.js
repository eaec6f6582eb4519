// mdBook's search weighs single words, so it finds long pages before the one that quotes a pasted message. This script
// puts the sections first that share the longest phrase with the query. The other results keep their order.
"use strict";

/** @typedef {{ ref: string, doc: { body: string } }} Result */
/** @typedef {(query: string, options: object) => Result[]} Search */

{
    // Shorter phrases, such as "is not in the", stand on every page.
    const MIN_WORDS = 3;
    const MIN_LETTERS = 15;
    const MAX_QUERY_WORDS = 60;

    /** @type {(text: string) => string[]} */
    const wordsOf = (text) => text.toLowerCase().match(/\w+/g) ?? [];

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

    /** @type {{ search: Search }} */
    const index = Reflect.get(globalThis, "elasticlunr").Index.prototype;
    const searchWords = index.search;

    index.search = function (query, options) {
        const words = wordsOf(query).slice(0, MAX_QUERY_WORDS);
        const results = searchWords.call(this, query, options);
        const measured = results.map((result) => ({ result, length: longestPhrase(words, result.doc.body) }));
        const quoting = measured.filter(({ length }) => length >= MIN_LETTERS);
        // Sections are numbered in the book's order, in which the pages of tasks come before the reference.
        quoting.sort((one, other) => other.length - one.length || Number(one.result.ref) - Number(other.result.ref));
        return [...new Set([...quoting.map(({ result }) => result), ...results])];
    };
}
