import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.File;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.avro.Schema;
import org.apache.avro.file.CodecFactory;
import org.apache.avro.file.DataFileWriter;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.Decoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hive.common.type.HiveChar;
import org.apache.hadoop.hive.common.type.HiveDecimal;
import org.apache.hadoop.hive.common.type.HiveVarchar;
import org.apache.hadoop.hive.ql.exec.FileSinkOperator;
import org.apache.hadoop.hive.ql.exec.Utilities;
import org.apache.hadoop.hive.ql.io.HiveOutputFormat;
import org.apache.hadoop.hive.ql.metadata.Table;
import org.apache.hadoop.hive.ql.plan.TableDesc;
import org.apache.hadoop.hive.serde2.AbstractSerDe;
import org.apache.hadoop.hive.serde2.columnar.BytesRefArrayWritable;
import org.apache.hadoop.hive.serde2.columnar.BytesRefWritable;
import org.apache.hadoop.hive.serde2.objectinspector.ObjectInspector;
import org.apache.hadoop.hive.serde2.typeinfo.CharTypeInfo;
import org.apache.hadoop.hive.serde2.typeinfo.ListTypeInfo;
import org.apache.hadoop.hive.serde2.typeinfo.MapTypeInfo;
import org.apache.hadoop.hive.serde2.typeinfo.PrimitiveTypeInfo;
import org.apache.hadoop.hive.serde2.typeinfo.StructTypeInfo;
import org.apache.hadoop.hive.serde2.typeinfo.TypeInfo;
import org.apache.hadoop.hive.serde2.typeinfo.TypeInfoUtils;
import org.apache.hadoop.hive.serde2.typeinfo.VarcharTypeInfo;
import org.apache.hadoop.io.Text;
import org.apache.hadoop.io.Writable;
import org.apache.hadoop.mapred.JobConf;
import org.apache.hadoop.mapred.Reporter;

/** Writes files as Hive does (`INSERT`), and Avro files of any schema. */
class Writer {
    /** Marks a table's property that stands for a `SET` before the `INSERT`. */
    private static final String SET = "set.";

    /** The order: a table, a file's name, a number of rows; rows as {@link Values} has them, or lines that are stored as they are. */
    static void write(Orders order, DataInputStream in, boolean lines) throws Exception {
        String name = Orders.text(in);
        byte[][] rows = new byte[in.readInt()][];
        for (int i = 0; i < rows.length; i++) {
            rows[i] = new byte[in.readInt()];
            in.readFully(rows[i]);
        }
        Table table = new Table(order.table);
        TableDesc described = Utilities.getTableDesc(table);
        Properties properties = described.getProperties();
        StructTypeInfo type = (StructTypeInfo) TypeInfoUtils.getTypeInfoFromTypeString(
            "struct<" + String.join(",", order.table.getSd().getCols().stream().map(c -> c.getName() + ":" + c.getType()).toList()) + ">");
        ObjectInspector inspector = TypeInfoUtils.getStandardJavaObjectInspectorFromTypeInfo(type);
        JobConf job = new JobConf(Oracle.CONF);
        order.table.getParameters().forEach((key, value) -> {
            if (key.startsWith(SET)) {
                job.set(key.substring(SET.length()), value);
            }
        });
        boolean compressed = job.getBoolean("hive.exec.compress.output", false);
        String serdeClass = order.table.getSd().getSerdeInfo().getSerializationLib();
        AbstractSerDe serde = (AbstractSerDe) Class.forName(serdeClass).getDeclaredConstructor().newInstance();
        serde.initialize(job, properties, null);
        HiveOutputFormat<?, ?> format =
            (HiveOutputFormat<?, ?>) described.getOutputFileFormatClass().getDeclaredConstructor().newInstance();
        Path path = new Path(table.getPath(), name);
        FileSinkOperator.RecordWriter writer =
            format.getHiveRecordWriter(job, path, serde.getSerializedClass(), compressed, properties, Reporter.NULL);
        for (byte[] row : rows) {
            if (lines) {
                boolean columnar = serde.getSerializedClass() == BytesRefArrayWritable.class;
                writer.write(columnar ? cells(row, properties, order.table.getSd().getColsSize()) : new Text(row));
                continue;
            }
            Object value = struct(new DataInputStream(new ByteArrayInputStream(row)), type);
            writer.write((Writable) serde.serialize(value, inspector));
        }
        writer.close(false);
    }

    /** A line cut into `count` cells at the table's separator. */
    private static Writable cells(byte[] line, Properties properties, int count) {
        char separator = properties.getProperty("field.delim", "\1").charAt(0);
        BytesRefArrayWritable cells = new BytesRefArrayWritable(count);
        for (int index = 0, start = 0; index < count; index++) {
            int end = start;
            while (end < line.length && line[end] != separator) {
                end++;
            }
            cells.set(index, new BytesRefWritable(line, start, end - start));
            start = Math.min(end + 1, line.length);
        }
        return cells;
    }

    /** The order: a path, a codec, a schema, a number of records, records in Avro's JSON form. */
    static void avro(DataInputStream in) throws IOException {
        File file = new File(Orders.text(in));
        String codec = Orders.text(in);
        String text = Orders.text(in);
        List<String> records = new ArrayList<>();
        for (int left = in.readInt(); left > 0; left--) {
            records.add(Orders.text(in));
        }
        // After the whole order was read, so that a wrong one does not confuse the next.
        Schema schema = new Schema.Parser().parse(text);
        GenericDatumReader<Object> reader = new GenericDatumReader<>(schema);
        try (DataFileWriter<Object> writer = new DataFileWriter<>(new GenericDatumWriter<>(schema))) {
            writer.setCodec(CodecFactory.fromString(codec)).create(schema, file);
            for (String record : records) {
                Decoder decoder = DecoderFactory.get().jsonDecoder(schema, record);
                writer.append(reader.read(null, decoder));
            }
        }
    }

    private static List<Object> struct(DataInputStream in, StructTypeInfo type) throws Exception {
        List<Object> fields = new ArrayList<>();
        for (TypeInfo field : type.getAllStructFieldTypeInfos()) {
            fields.add(value(in, field));
        }
        return fields;
    }

    private static Object value(DataInputStream in, TypeInfo type) throws Exception {
        if (in.readByte() == 0) {
            return null;
        }
        switch (type.getCategory()) {
            case LIST -> {
                List<Object> items = new ArrayList<>();
                for (int left = in.readInt(); left > 0; left--) {
                    items.add(value(in, ((ListTypeInfo) type).getListElementTypeInfo()));
                }
                return items;
            }
            case MAP -> {
                Map<Object, Object> entries = new LinkedHashMap<>();
                for (int left = in.readInt(); left > 0; left--) {
                    Object key = value(in, ((MapTypeInfo) type).getMapKeyTypeInfo());
                    entries.put(key, value(in, ((MapTypeInfo) type).getMapValueTypeInfo()));
                }
                return entries;
            }
            case STRUCT -> {
                return struct(in, (StructTypeInfo) type);
            }
            default -> {
                return primitive(in, (PrimitiveTypeInfo) type);
            }
        }
    }

    private static Object primitive(DataInputStream in, PrimitiveTypeInfo type) throws Exception {
        return switch (type.getPrimitiveCategory()) {
            case BOOLEAN -> in.readByte() == 1;
            case BYTE -> (byte) in.readLong();
            case SHORT -> (short) in.readLong();
            case INT -> (int) in.readLong();
            case LONG -> in.readLong();
            case FLOAT -> in.readFloat();
            case DOUBLE -> in.readDouble();
            case STRING -> Orders.text(in);
            case CHAR -> new HiveChar(Orders.text(in), ((CharTypeInfo) type).getLength());
            case VARCHAR -> new HiveVarchar(Orders.text(in), ((VarcharTypeInfo) type).getLength());
            case DECIMAL -> HiveDecimal.create(Orders.text(in));
            case BINARY -> {
                byte[] bytes = new byte[in.readInt()];
                in.readFully(bytes);
                yield bytes;
            }
            case DATE -> time("Date", Math.toIntExact(in.readLong()));
            case TIMESTAMP -> time("Timestamp", in.readLong());
            default -> throw new UnsupportedOperationException(type.getTypeName());
        };
    }

    /** Days or microseconds since 1970 in the class of this version of Hive. */
    private static Object time(String kind, long since) throws Exception {
        boolean isDate = kind.equals("Date");
        java.time.LocalDateTime shown = isDate ? java.time.LocalDate.ofEpochDay(since).atStartOfDay()
            : java.time.LocalDateTime.ofEpochSecond(
                Math.floorDiv(since, 1_000_000L), (int) Math.floorMod(since, 1_000_000L) * 1_000, java.time.ZoneOffset.UTC);
        Class<?> type;
        try {
            type = Class.forName("org.apache.hadoop.hive.common.type." + kind);
        } catch (ClassNotFoundException older) {
            return isDate ? java.sql.Date.valueOf(shown.toLocalDate()) : java.sql.Timestamp.valueOf(shown);
        }
        return isDate ? type.getMethod("ofEpochDay", int.class).invoke(null, (int) since)
            : type.getMethod("ofEpochSecond", long.class, int.class)
                .invoke(null, shown.toEpochSecond(java.time.ZoneOffset.UTC), shown.getNano());
    }
}
