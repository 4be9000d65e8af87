/* SPDX-License-Identifier: Apache-2.0 */
/*
 * TextLucene.java: the index and query steps of text_driver.c for Lucene 8, with tokens like those
 * of unicode61. Query times leave out the compiler and collector threads of the JVM.
 */
import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintWriter;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.apache.lucene.analysis.Analyzer;
import org.apache.lucene.analysis.LowerCaseFilter;
import org.apache.lucene.analysis.Tokenizer;
import org.apache.lucene.analysis.util.CharTokenizer;
import org.apache.lucene.document.Document;
import org.apache.lucene.document.Field;
import org.apache.lucene.document.TextField;
import org.apache.lucene.index.DirectoryReader;
import org.apache.lucene.index.IndexWriter;
import org.apache.lucene.index.IndexWriterConfig;
import org.apache.lucene.index.Term;
import org.apache.lucene.search.BooleanClause.Occur;
import org.apache.lucene.search.BooleanQuery;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.search.PhraseQuery;
import org.apache.lucene.search.PrefixQuery;
import org.apache.lucene.search.Query;
import org.apache.lucene.search.TermQuery;
import org.apache.lucene.search.TopScoreDocCollector;
import org.apache.lucene.store.FSDirectory;
import org.apache.lucene.util.Version;

public class TextLucene {
    static final String FIELD = "text";
    static final int TOP = 10;
    static final long WARM_UP_NS = 10_000_000_000L, CLASS_NS = 300_000_000L;

    static boolean isTokenCharacter(int character) {
        int type = Character.getType(character);
        return Character.isLetterOrDigit(character) || type == Character.LETTER_NUMBER
            || type == Character.OTHER_NUMBER || type == Character.PRIVATE_USE;
    }

    static class Words extends Analyzer {
        @Override protected TokenStreamComponents createComponents(String field) {
            Tokenizer source = CharTokenizer.fromTokenCharPredicate(TextLucene::isTokenCharacter);
            return new TokenStreamComponents(source, new LowerCaseFilter(source));
        }

        @Override public int getPositionIncrementGap(String field) {
            return 1; // a phrase does not span columns
        }
    }

    static long processNanos() {
        return ProcessHandle.current().info().totalCpuDuration().get().toNanos();
    }

    static long threadNanos() {
        return ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
    }

    static void index(String path, String passages) throws IOException {
        long start = processNanos();
        IndexWriterConfig config = new IndexWriterConfig(new Words());
        try (IndexWriter writer = new IndexWriter(FSDirectory.open(Paths.get(path)), config);
             BufferedReader reader = Files.newBufferedReader(Paths.get(passages))) {
            for (String line; (line = reader.readLine()) != null;) {
                String[] fields = line.split("\t", -1);
                Document document = new Document();
                document.add(new TextField(FIELD, fields[2], Field.Store.NO));
                document.add(new TextField(FIELD, fields[3], Field.Store.NO));
                writer.addDocument(document);
            }
        }
        System.out.printf(Locale.ROOT, "version\t%s%ncpu_s\t%.4f%n", Version.LATEST,
                          (processNanos() - start) / 1e9);
    }

    static Query build(String name, String[] words) {
        if (name.equals("PHRASE")) return new PhraseQuery(FIELD, words);
        if (name.equals("PREFIX")) return new PrefixQuery(new Term(FIELD, words[0]));
        if (words.length == 1) return new TermQuery(new Term(FIELD, words[0]));
        BooleanQuery.Builder builder = new BooleanQuery.Builder();
        for (String word : words)
            builder.add(new TermQuery(new Term(FIELD, word)),
                        name.startsWith("AND") ? Occur.MUST : Occur.SHOULD);
        return builder.build();
    }

    static long pass(IndexSearcher searcher, List<Query> queries) throws IOException {
        long start = threadNanos();
        for (Query query : queries) {
            // With a threshold of TOP hits, Lucene prunes as early as it can.
            TopScoreDocCollector collector = TopScoreDocCollector.create(TOP, TOP);
            searcher.search(query, collector);
            collector.topDocs();
        }
        return threadNanos() - start;
    }

    static void query(String path, String source, String answers) throws IOException {
        IndexSearcher searcher =
            new IndexSearcher(DirectoryReader.open(FSDirectory.open(Paths.get(path))));
        Map<String, List<Query>> classes = new LinkedHashMap<>();
        searcher.setQueryCache(null);
        try (PrintWriter out = new PrintWriter(answers)) {
            for (String line : Files.readAllLines(Paths.get(source))) {
                String[] fields = line.split("\t");
                Query query = build(fields[0], fields[1].split(" "));
                classes.computeIfAbsent(fields[0], name -> new ArrayList<>()).add(query);
                out.println(searcher.count(query) + "\t");
            }
        }
        for (long warmed = 0; warmed < WARM_UP_NS;)
            for (List<Query> queries : classes.values()) warmed += pass(searcher, queries);
        for (Map.Entry<String, List<Query>> entry : classes.entrySet()) {
            List<Long> passes = new ArrayList<>();
            for (long total = 0; passes.size() < 3 || total < CLASS_NS;) {
                passes.add(pass(searcher, entry.getValue()));
                total += passes.get(passes.size() - 1);
            }
            Collections.sort(passes);
            System.out.printf(Locale.ROOT, "%s\t%.2f%n", entry.getKey(),
                              passes.get(passes.size() / 2) / 1e3 / entry.getValue().size());
        }
    }

    public static void main(String[] arguments) throws IOException {
        if (arguments[0].equals("index")) index(arguments[1], arguments[2]);
        else query(arguments[1], arguments[2], arguments[3]);
    }
}
